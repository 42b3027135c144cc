# `make docs` builds the manual in site/. The navigation comes from docs/index.md.
site_name: Luna
strict: true
use_directory_urls: false # a browser can open the files without a server
hooks: [docs/site/hooks.py]
# The search of the bundled themes needs a server.
theme:
  name: null
  custom_dir: docs/site/theme
  search_index_only: true
