services:
  app:
    image: registry.example.com:5000/team/app@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
    user: "1000"
    working_dir: /srv/app
    stop_signal: SIGQUIT
    stop_grace_period: 1m5s
  fresh: {image: app, pull_policy: always}
