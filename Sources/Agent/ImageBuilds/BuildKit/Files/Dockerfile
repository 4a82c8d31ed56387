# The builder's image. It holds Debian's packages alone: the agent brings the script, so a new gulpd needs no new image.
FROM docker.io/library/debian:13-slim
ARG PACKAGES="ca-certificates docker-buildx docker-cli docker.io git"
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get upgrade --yes \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends $PACKAGES \
    && rm -rf /var/lib/apt/lists/*
