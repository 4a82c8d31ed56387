services:
  shell:
    image: debian
    platform: linux/amd64
    tty: true
    stdin_open: true
    privileged: false
    cap_add: []
    labels: [com.example.team=shop]
    logging: {driver: json-file, options: {max-size: 10m}}
    x-note: ignored by both
