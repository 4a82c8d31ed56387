services:
  db:
    image: postgres
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/db_password}
    secrets:
      - db_password
      - {source: token, target: api}
      - {source: token, target: /etc/token}
secrets:
  db_password: {file: env/password.txt}
  token: {environment: DB_PASSWORD}
