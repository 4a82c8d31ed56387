{"name": "json", "services": {"web": {"image": "app", "ports": ["80"], "environment": {"A": "\u00e9/"},
  "x-megam": {"update": {"linger": "5s"}}}}}
