// usage: node stage.mjs REPOSITORY OUTPUT
//
// Checks every link of README.md, of the pages in docs, and of the Markdown files that they link to, and copies these
// files to OUTPUT as the source of the site. Prints each dead link with its location, and exits with 1 if there is one.
// External links are not checked, so that the result does not depend on the network.
import fs from 'node:fs'
import path from 'node:path'
import GithubSlugger from 'github-slugger'
import MarkdownIt from 'markdown-it'

const [repository, output] = process.argv.slice(2)
const INDEX = 'docs/README.md'
const markdown = new MarkdownIt({ html: true })

const read = (file) => fs.readFileSync(path.join(repository, file), 'utf8')
const isImage = (file) => /\.(png|svg)$/.test(file)

function write(file, content) {
  fs.mkdirSync(path.dirname(path.join(output, file)), { recursive: true })
  fs.writeFileSync(path.join(output, file), content)
}

/** The name of a repository file in the site. A file that is neither Markdown nor an image becomes a page that shows it. */
function stagedName(file) {
  if (path.basename(file) === 'README.md') return path.join(path.dirname(file), 'index.md')
  return file.endsWith('.md') || isImage(file) ? file : `${file.replaceAll('.', '-')}.md`
}

/** The links of a page, and its anchors as GitHub generates them. `file` is a link's target, relative to the repository. */
function parse(page) {
  const slugger = new GithubSlugger()
  const anchors = new Set()
  const links = []
  const tokens = markdown.parse(read(page), {})
  let line = 1
  let heading = ''
  tokens.forEach((token, i) => {
    if (token.map) line = token.map[0] + 1
    if (tokens[i - 1]?.type === 'heading_open') {
      heading = token.children.map((child) => child.content).join('')
      anchors.add(slugger.slug(heading))
    }
    token.children?.forEach((child, j) => {
      const href = child.attrGet('href') ?? child.attrGet('src')
      if (href === null || /^[a-z]+:/.test(href)) return
      const [target, anchor] = decodeURI(href).split('#')
      const file = target ? path.join(path.dirname(page), target) : page
      const listed = tokens[i - 2]?.type === 'list_item_open'
      links.push({ href, target, file, anchor, line, heading, listed, text: token.children[j + 1]?.content })
    })
  })
  return { anchors, links }
}

const docs = fs
  .readdirSync(path.join(repository, 'docs'), { recursive: true })
  .filter((file) => file.endsWith('.md'))
  .map((file) => path.join('docs', file))
const exists = (file) => !file.startsWith('..') && fs.existsSync(path.join(repository, file))

// Iterating over a Set also visits the elements that are added meanwhile.
const files = new Set(['README.md', ...docs])
const pages = new Map()
for (const file of files) {
  if (!file.endsWith('.md')) continue
  pages.set(file, parse(file))
  pages.get(file).links.filter((link) => exists(link.file)).forEach((link) => files.add(link.file))
}

const errors = []
for (const [page, { links }] of pages) {
  for (const { href, file, anchor, line } of links) {
    if (!exists(file)) {
      errors.push(`${page}:${line}: dead link ${href}: ${file} does not exist`)
    } else if (anchor && !pages.get(file)?.anchors.has(anchor)) {
      errors.push(`${page}:${line}: dead link ${href}: ${file} has no heading with the anchor #${anchor}`)
    }
  }
}
const indexed = pages.get(INDEX).links.filter((link) => link.listed)
for (const page of docs.filter((page) => page !== INDEX && !indexed.some((link) => link.file === page))) {
  errors.push(`${INDEX}: ${page} is missing from the index`)
}
if (errors.length > 0) {
  console.error(errors.join('\n'))
  process.exit(1)
}

for (const file of files) {
  const source = path.join(repository, file)
  if (pages.has(file)) {
    // Comments only mark generated sections, and the site does not interpret HTML.
    let text = read(file).replace(/^<!--.*-->$/gm, '')
    for (const link of pages.get(file).links.filter((link) => link.target)) {
      const staged = path.relative(path.dirname(file), stagedName(link.file))
      text = text.replaceAll(`](${link.href})`, `](./${staged}${link.anchor ? `#${link.anchor}` : ''})`)
    }
    write(stagedName(file), text)
  } else if (isImage(file)) {
    write(file, fs.readFileSync(source))
  } else {
    const content = fs.statSync(source).isDirectory() ? fs.readdirSync(source).join('\n') : read(file)
    write(stagedName(file), `---\nsearch: false\n---\n# ${file}\n\n${content.replace(/^/gm, '    ')}\n`)
  }
}

// The sidebar mirrors the index: one section for each heading that has a list.
const sections = new Map()
for (const { heading, text, file, anchor } of indexed) {
  if (!sections.has(heading)) sections.set(heading, { text: heading, collapsed: false, items: [] })
  sections.get(heading).items.push({ text, link: `/${stagedName(file)}${anchor ? `#${anchor}` : ''}` })
}
write('.vitepress/sidebar.json', JSON.stringify([...sections.values()]))
console.log(`${pages.size} pages, no dead links`)
