services:
  a: {image: app, restart: "no"}
  b: {image: app, restart: on-failure}
  c: {image: app, restart: "on-failure:3"}
  d: {image: app, deploy: {restart_policy: {condition: on-failure, max_attempts: 7}}}
  e: {image: app, deploy: {restart_policy: {condition: any}}}
