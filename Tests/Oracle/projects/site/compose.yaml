services:
  web: {build: ., ports: ["8107:8000"]}
