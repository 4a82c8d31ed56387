services:
  db: {image: postgres, healthcheck: {test: pg_isready}}
  migrate:
    image: app
    depends_on: {db: {condition: service_healthy}}
  web:
    image: app
    depends_on:
      db: {condition: service_healthy, restart: true}
      migrate: {condition: service_completed_successfully}
