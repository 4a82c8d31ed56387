services:
  app:
    image: app
    command: [sh, -c, 'echo $$HOME $${HOME} $$$TAG $$$${x} $1 a$']
    environment:
      HASHED: $$2y$$05$$abc
      LOOKS_BOUND: $${db.host}
      JOINED: $TAG$TAG-$DB_USER.x
