services:
  one:
    image: app
    env_file: env/common.env
  two:
    image: app
    env_file:
      - ./env/common.env
      - path: env/windows.env
      - {path: env/absent.env, required: false}
    environment: {REGION: east, URL: }
