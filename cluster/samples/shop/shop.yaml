# A shop in three parts: a web tier takes orders and puts them in a queue, and a worker books them in PostgreSQL.
# The nodes need Debian's postgresql-15 and python3-psycopg2. `make run` launches it; on another cluster:
#
#   gulpctl put /app/shop/password "$(openssl rand -hex 16)"
#   megam launch shop.yaml --wait
#   python3 client.py                  # places orders and counts the answers, until Ctrl-C
#   megam update shop.yaml --input greeting=Hi --wait
#   megam rollback shop --wait
name: shop

inputs:
  greeting: Welcome
  # Its name at the doors. A second shop needs another. `tls: auto` serves it by HTTPS.
  host: shop.localhost
  tls: "off"
  password-key: /app/shop/password

components:
  db:
    files: db
    command: [bash, start.sh]
    ports: [sql]
    volumes: [data]
    secrets:
      PGPASSWORD: {key: "${password-key}"}
    health:
      command: [sh, -c, 'exec pg_isready -h "$MEGAM_NODE_ADDRESS" -p "$PORT" -U shop -d postgres']
    # After SIGTERM, PostgreSQL would wait for its clients to leave.
    stop-signal: SIGINT

  worker:
    files: app
    command: [/usr/bin/python3, -u, worker.py]
    binds: [db]
    secrets:
      PGPASSWORD: {key: "${password-key}"}

  web:
    files: app
    command: [/usr/bin/python3, -u, web.py]
    count: 2
    env:
      GREETING: ${greeting}
    ports: [http]
    routes:
      - {host: "${host}", tls: "${tls}"}
    binds: [db]
    secrets:
      PGPASSWORD: {key: "${password-key}"}
    health: {http: /health, interval: 1s}
