// VitePress configuration. The pages are written for GitHub, so the site renders them by the same rules.
import { slug } from 'github-slugger'
import sidebar from './sidebar.json'

export default {
  title: 'HA Arbiter',
  description: 'Automatic failover for MySQL, MariaDB, Redis and Elasticsearch',
  // Relative to the staged pages in target/docs-build/pages.
  outDir: '../../docs-site',
  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: (title) => slug(title) },
    config(markdown) {
      // Only fenced blocks get the theme's style and copy button.
      markdown.core.ruler.push('fence-indented-code', (state) => {
        state.tokens.filter((token) => token.type === 'code_block').forEach((token) => (token.type = 'fence'))
      })
      // Vue would otherwise evaluate {{ ... }}, as in alert templates.
      const renderCode = markdown.renderer.rules.code_inline
      markdown.renderer.rules.code_inline = (...args) => renderCode(...args).replace('<code', '<code v-pre')
    },
  },
  themeConfig: {
    nav: [
      { text: 'Documentation', link: '/docs/' },
      { text: 'Troubleshooting', link: '/docs/how-to/troubleshooting' },
      { text: 'Member service', link: '/docs/member-service/tutorial' },
    ],
    sidebar,
    outline: [2, 3],
    search: { provider: 'local' },
  },
}
