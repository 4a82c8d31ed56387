services:
  text: {image: app, healthcheck: {test: curl -f http://localhost/ || exit 1}}
  list:
    image: app
    healthcheck:
      test: [CMD, pg_isready, -U, "${DB_USER}"]
      interval: 1m30s
      timeout: 1.5s
      retries: 5
      start_period: 40s
  shell: {image: app, healthcheck: {test: [CMD-SHELL, 'test "$$A" = 1'], interval: 500ms}}
  none: {image: app, healthcheck: {test: [NONE]}}
  disabled: {image: app, healthcheck: {disable: true}}
