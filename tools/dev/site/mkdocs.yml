# The documentation site. Build it with tools/dev/docs.
site_name: Troupe
docs_dir: ../../../docs
site_dir: ../../../build/site
hooks: [hooks.py]
use_directory_urls: false

theme:
  name: material
  font: false # no requests to other hosts
  features: [content.code.copy, content.tabs.link, navigation.footer, navigation.indexes, navigation.sections, navigation.tabs, search.highlight]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.tabbed: { alternate_style: true }
  - toc:
      permalink: true
      # The same anchors as on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }

validation: { omitted_files: warn, absolute_links: warn, unrecognized_links: warn, anchors: warn }

nav:
  - Start:
      - README.md
      - Basics:
          - get-started.md
          - guides/state.md
          - guides/methods.md
          - guides/access.md
          - guides/queries.md
          - guides/tasks.md
          - operations/deploy.md
      - Background:
          - install.md
          - concepts.md
          - guarantees.md
          - comparison.md
          - performance.md
  - Guides:
      - guides/README.md
      - Entities:
          - guides/collections.md
          - guides/messages.md
          - guides/transactions.md
          - guides/reminders.md
          - guides/events.md
          - guides/schema-changes.md
          - guides/unique-values.md
          - guides/recipes.md
      - Clients and users:
          - guides/clients.md
          - guides/frameworks.md
          - guides/authentication.md
          - guides/multi-tenant.md
          - guides/personal-data.md
      - Testing and debugging:
          - guides/development.md
          - guides/testing.md
          - guides/observability.md
          - guides/history.md
          - guides/debugging.md
      - SQL:
          - guides/sql-tables.md
          - guides/reports.md
          - guides/migrating.md
      - Advanced:
          - guides/durability.md
          - guides/casts-and-timers.md
          - guides/deferred-replies.md
          - guides/lifecycle.md
          - guides/task-processes.md
          - guides/c-plugins.md
  - Operations:
      - operations/README.md
      - operations/machines.md
      - operations/scaling.md
      - operations/releases.md
      - operations/indexes.md
      - operations/kubernetes.md
      - operations/services.md
      - operations/postgresql.md
      - operations/sqlite.md
      - operations/security.md
      - operations/monitoring.md
      - operations/backups.md
      - operations/upgrades.md
      - operations/troubleshooting.md
  - Reference:
      - reference/README.md
      - reference/limits.md
      - reference/errors.md
      - reference/compatibility.md
      - reference/cli.md
      - reference/cli-output.md
      - reference/import.md
      - reference/settings.md
      - reference/configuration.md
      - reference/acl.md
      - reference/policies.md
      - reference/maps.md
      - reference/sql-entries.md
      - reference/metrics.md
      - reference/alerts.md
      - reference/log-messages.md
      - reference/typescript-api.md
      - reference/typescript-browser-api.md
      - reference/typescript-react-api.md
      - reference/typescript-test-api.md
      - reference/python-api.md
      - reference/values.md
      - reference/runtimes.md
      - reference/c-api.md
      - reference/c-kinds.md
      - reference/c-client.md
      - reference/c-testing.md
      - reference/http.md
      - reference/wire-protocol.md
      - reference/worker-protocol.md
  - Internals:
      - internals/README.md
      - internals/ownership.md
      - internals/network-cuts.md
      - internals/cluster-protocols.md
      - internals/storage.md
      - internals/security.md
      - internals/simulators.md
      - internals/chaos.md
