# The documentation as a site: `make docs` builds it into site/, `make check` builds it strictly.
# The site loads no external fonts, scripts or images.
site_name: quorumlab
site_description: Run simulations in batches and find out which differences are real
site_url: ""
docs_dir: ../docs
site_dir: ../site
use_directory_urls: false # pages open from the disk as well; only search needs a server (mkdocs serve)

theme:
  name: material
  font: false
  icon:
    logo: material/vote-outline
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      accent: indigo
      toggle:
        icon: material/weather-night
        name: Dark
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      accent: indigo
      toggle:
        icon: material/weather-sunny
        name: Light
  features:
    - navigation.tabs
    - navigation.indexes
    - navigation.top
    - navigation.footer
    - toc.follow
    - search.highlight
    - content.code.copy

extra:
  generator: false
extra_css:
  - stylesheets/site.css

hooks:
  - ../docs/site_hooks.py

exclude_docs: |
  /decisions/
  /*.py
  __pycache__/

validation:
  nav:
    omitted_files: warn
    not_found: warn
    absolute_links: warn
  links:
    not_found: warn
    anchors: warn
    absolute_links: warn
    unrecognized_links: warn

markdown_extensions:
  - tables
  - pymdownx.superfences
  - pymdownx.highlight:
      guess_lang: false
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify # anchors as GitHub makes them
        kwds:
          case: lower

plugins:
  - search
  - mkdocstrings:
      enable_inventory: false
      handlers:
        python:
          paths: [..]
          options:
            docstring_style: google
            docstring_section_style: list
            heading_level: 3
            show_root_heading: true
            show_root_full_path: true
            show_source: false
            show_if_no_docstring: true
            separate_signature: true
            show_signature_annotations: true
            signature_crossrefs: false
            members_order: source
            filters: ["!^_"]

nav:
  - Start:
      - Installation and contents: index.md
      - your-study.md
      - tutorial/first-experiment.md
      - tutorial/your-own-model.md
      - tutorial/figures.md
      - tutorial/your-project.md
      - tutorial/whole-study.md
  - Guides:
      - guides/sweep.md
      - guides/answers.md
      - guides/metrics.md
      - guides/figures.md
      - guides/python.md
      - guides/hydra.md
      - guides/edit.md
      - guides/troubleshooting.md
      - guides/speed.md
      - guides/thresholds.md
      - guides/interventions.md
      - guides/analyse.md
      - guides/uncertainty.md
      - guides/calibrate.md
      - guides/tables.md
      - guides/archive.md
  - Operation:
      - guides/services.md
      - guides/mlflow.md
      - guides/cluster.md
      - guides/gpus.md
      - project/deployment.md
      - guides/upgrade.md
  - Reference:
      - reference/models.md
      - reference/commands.md
      - reference/configuration.md
      - reference/api.md
      - reference/results.md
      - reference/ledger.md
      - reference/errors.md
      - reference/limits.md
      - explanation/results.md
      - explanation/statistics.md
      - appendix/performance.md
      - glossary.md
  - The built-in model:
      - built-in/first-experiment.md
      - built-in/model.md
      - built-in/studies.md
      - built-in/laws.md
      - built-in/traffic.md
      - built-in/plugins.md
  - Project:
      - README: project/readme.md
      - Changes: project/changelog.md
      - Contributing: project/contributing.md
      - contributors/tests.md
      - contributors/upkeep.md
      - Security: project/security.md
