x-base: &base
  image: app:${TAG}
  restart: always
  environment: &env
    ROLE: any
    LEVEL: info
x-quiet: &quiet
  restart: "no"
  user: "1000:1000"
services:
  web:
    <<: *base
    environment:
      <<: *env
      ROLE: web
  worker:
    <<: [*quiet, *base]
  copy: *base
