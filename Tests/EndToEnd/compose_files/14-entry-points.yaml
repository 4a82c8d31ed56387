services:
  both: {image: app, entrypoint: /init --, command: [serve, "80"]}
  only: {image: app, entrypoint: [/bin/tool, -v]}
  cleared: {image: app, entrypoint: [], command: sleep 5}
  blank: {image: app, entrypoint: "", command: [sleep, "5"]}
  kept: {image: app, entrypoint: null, command: null}
