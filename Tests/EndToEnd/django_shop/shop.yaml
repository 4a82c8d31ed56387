# test_django.py launches this, and updates it with broken releases.
name: django
inputs:
  password:
  image:
components:
  db:
    files: db
    command: [bash, start.sh]
    env: {PGPASSWORD: "${password}"}
    ports: [sql]
    volumes: [data]
    health:
      command: [sh, -c, 'exec pg_isready -h "$MEGAM_NODE_ADDRESS" -p "$PORT" -U shop -d postgres']
    stop-signal: SIGINT
  migrate:
    kind: job
    files: app
    command: [/usr/bin/python3, -B, -m, django, migrate, --settings, shop.settings]
    env: {PGPASSWORD: "${password}"}
    binds: [db]
  worker:
    files: app
    command: [/usr/bin/python3, -B, -m, celery, -A, shop.tasks, worker, --pool, solo, --without-mingle, --without-gossip]
    env: {PGPASSWORD: "${password}", C_FORCE_ROOT: "1"}
    binds: [db]
    depends-on: [migrate]
  web:
    files: app
    command: [sh, -c, 'exec /usr/bin/python3 -B -m gunicorn --preload --bind "$MEGAM_NODE_ADDRESS:$PORT" shop.wsgi']
    count: 2
    env: {PGPASSWORD: "${password}"}
    ports: [http]
    binds: [db]
    depends-on: [migrate]
    # Django refuses other hosts, and redirects what did not come by HTTPS.
    health:
      http: /orders
      host: shop.example
      headers: {X-Forwarded-Proto: https}
      timeout: 20s
  static:
    image: ${image}
    command: [sh, -c, 'echo a logo >/tmp/index.html; exec httpd -f -p "$MEGAM_NODE_ADDRESS:$PORT" -h /tmp']
    ports: [http]
    # With a volume it is replaced in place, so a wrong image must be found before the old run stops.
    volumes: [cache]
    health: {http: /}
    stop-grace: 1s
