name: shop
x-app: &app
  build: .
  restart: always
  environment:
    DATABASE_URL: postgres://shop:${DB_PASSWORD:?}@db:5432/shop
    REDIS_URL: redis://redis:6379
    BANNER: ${BANNER:-first}
  depends_on:
    db: {condition: service_healthy}
    redis: {condition: service_started}
services:
  web:
    <<: *app
    command: [web]
    ports: ["8000"]
    deploy: {replicas: 2}
    x-megam:
      routes: [shop.test]
      health: {http: /health, interval: 1s, timeout: 20s}
  worker:
    <<: *app
    command: [worker]
  redis:
    image: localhost/redis:7
    restart: always
    volumes: [queue:/data]
  db:
    image: localhost/postgres:15
    restart: always
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: "${DB_PASSWORD:?}"}
    healthcheck: {test: pg_isready -h 127.0.0.1 -U shop, interval: 5s, start_period: 2m}
    volumes: [data:/var/lib/postgresql/data]
volumes:
  queue:
  data:
