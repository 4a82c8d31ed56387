services:
  web:
    image: app
    deploy:
      replicas: ${WORKERS}
      resources:
        limits: {cpus: "1.5", memory: 1GB}
        reservations: {cpus: 0.25, memory: 128M}
  old: {image: app, cpus: 2, mem_limit: 512m, mem_reservation: 64mb, shm_size: 256MB, scale: 2}
