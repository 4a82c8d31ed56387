# A web service, a worker and PostgreSQL, for a cluster whose nodes run containers. .env.example lists its variables.
# The nodes must reach Docker Hub and PyPI.
name: guestbook
x-app: &app
  build: .
  restart: always
  init: true
  environment:
    PGHOST: db
    PGUSER: guestbook
    PGPASSWORD: ${DB_PASSWORD:?}
  volumes: [./data:/data]
  depends_on:
    db: {condition: service_healthy}
services:
  web:
    <<: *app
    command: [python3, guestbook.py, web]
    ports: ["8000"]
    # Two releases can use the folder at once, so the new one starts before the old one stops.
    deploy: {update_config: {order: start-first}}
    x-megam:
      update: {healthy-within: 1m}
      backup: {schedule: "30 2 * * *", to: "${BACKUP_TO:?}", password: {secret: backup-password}}
  worker:
    <<: *app
    command: [python3, guestbook.py, worker]
  db:
    image: postgres:15
    restart: always
    environment:
      POSTGRES_USER: guestbook
      POSTGRES_PASSWORD: ${DB_PASSWORD:?}
    healthcheck: {test: pg_isready -h 127.0.0.1 -U guestbook, interval: 5s, start_period: 2m}
    volumes: [data:/var/lib/postgresql/data, copy:/copy]
    x-megam:
      backup:
        schedule: "30 2 * * *"
        to: ${BACKUP_TO:?}
        password: {secret: backup-password}
        # The files of a running database do not fit each other, so the backup takes a consistent copy in their place.
        before: [sh, -c, rm -rf /copy/* && pg_basebackup -U guestbook --checkpoint=fast -D /copy]
        volumes: {data: copy}
volumes:
  data:
  copy:
