services:
  web:
    image: app
    depends_on:
      debugger: {condition: service_started, required: false}
  cron: {image: app, profiles: [jobs, all]}
  debugger: {image: app, profiles: [debug], privileged: true}
