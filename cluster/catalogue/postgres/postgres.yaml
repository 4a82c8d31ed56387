# PostgreSQL 17 with Patroni: it survives the loss of a machine, and gives each application a database of its own.
name: postgres
names: true
inputs:
  instances: {default: 3, description: "3 survives the loss of a machine; 1 is the small form"}
  organisations: {default: "", description: The other organisations that may bind it}
  settings: {default: "", description: "Settings of PostgreSQL, such as shared_buffers=2GB max_connections=300"}
  rebuild-after: {default: 5m, description: "How long a lost machine may take to return, before its instance is copied anew"}
  image-date: {default: "", description: "Any new value builds the image again, with Debian's latest fixes"}
  archive-url: {default: "", description: "Empty leaves the archive to the cluster; or offsite, none, or https://HOST/BUCKET/PREFIX"}
  archive-region: us-east-1
  archive-access-key: {default: "", secret: true}
  archive-secret-key: {default: "", secret: true}
  archive-password: {default: "", secret: true, description: Encrypts an archive at a URL. Keep it outside the cluster}
  archive-authority: {default: "", secret: false, description: The certificate of a private authority that signs the bucket's}
  archive-days: {default: 14, description: How far back a restore can go}
  restore-from: {default: "", description: "The assembly from whose archive this one begins"}
  restore-to: {default: "", description: "The moment to restore, such as 2027-01-31T09:30:00Z; empty for the latest"}
  # The data knows these two from its first start on, so they must not change.
  superuser-password: {generate: true}
  replication-password: {generate: true}
  api-password: {generate: true}
components:
  postgres:
    build: {context: image, args: {IMAGE_DATE: "${image-date}"}}
    network: bridge
    count: ${instances}
    shm-size: 1GiB
    stop-grace: 2m
    ports: {sql: {inside: 5432}, api: {inside: 8008}}
    volumes:
      data: {path: /var/lib/postgresql/volume, copy: true}
    archive: {to: "${archive-url}", reads: "${restore-from}"}
    env:
      SETTINGS: ${settings}
      SUPERUSER_PASSWORD: ${superuser-password}
      REPLICATION_PASSWORD: ${replication-password}
      API_PASSWORD: ${api-password}
      ARCHIVE_URL: ${archive-url}
      ARCHIVE_REGION: ${archive-region}
      ARCHIVE_ACCESS_KEY: ${archive-access-key}
      ARCHIVE_SECRET_KEY: ${archive-secret-key}
      ARCHIVE_PASSWORD: ${archive-password}
      ARCHIVE_AUTHORITY: ${archive-authority}
      ARCHIVE_DAYS: ${archive-days}
      RESTORE_FROM: ${restore-from}
      RESTORE_TO: ${restore-to}
      # The cluster fills these in a trial copy.
      TRIAL_FROM: ""
      TRIAL_CLIENTS: ""
      # It says that the database can go back to its former volumes.
      RESTORE_UNDO: ""
    health: {http: /health, port: api, interval: 2s, timeout: 5s, threshold: 5, grace: 30m}
    primary: {http: /primary, port: api, timeout: 5s, hand-over: [database, hand-over], rebuild-after: "${rebuild-after}"}
    update: {healthy-within: 10m}
    offer:
      organisations: ${organisations}
      env:
        DATABASE_URL: postgresql://${client.name}:${client.password}@${self.host}:${self.port}/${client.name}
        PGHOST: ${self.host}
        PGPORT: ${self.port}
        PGDATABASE: ${client.name}
        PGUSER: ${client.name}
        PGPASSWORD: ${client.password}
policies:
  one-each: {components: [postgres], apart: node}
