# Redis 7, as one instance with a nightly backup.
name: redis
names: true
inputs:
  password: {generate: true, description: "The password of all clients, in letters and digits"}
  backup-to: {default: auto, description: "auto for the cluster's bucket if it has one; or node:NAME, or none"}
  backup-password: {generate: true, description: Encrypts the backups on a node}
  organisations: {default: "", description: The other organisations that may bind it}
components:
  redis:
    image: docker.io/library/redis:7
    network: bridge
    arguments: [redis-server, --requirepass, "${password}", --appendonly, "yes", --dir, /data]
    env: {REDISCLI_AUTH: "${password}"}
    ports: {redis: {inside: 6379}}
    volumes: {data: /data, copy: /copy}
    health: {command: [sh, -c, 'test "$(redis-cli ping)" = PONG'], interval: 10s, grace: 5m}
    offer:
      env: {REDIS_URL: "redis://default:${password}@${self.host}:${self.port}"}
      organisations: ${organisations}
    backup:
      schedule: "30 2 * * *"
      to: ${backup-to}
      password: {secret: backup-password}
      # With `appendonly`, Redis ignores a dump.rdb. It loads a dump of this name.
      before: [redis-cli, --rdb, /copy/appendonly.aof]
      volumes: {data: copy}
