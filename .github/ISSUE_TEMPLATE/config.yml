# GitHub adds a link to SECURITY.md to the list of forms, so no contact link is needed.
blank_issues_enabled: false
