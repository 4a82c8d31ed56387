services:
  app:
    image: app
    environment: [DB_PASSWORD, DB_URL, EMPTY, WEB_PORT, GREETING, COLOUR, HASH, UNSET, FROM_SHELL]
