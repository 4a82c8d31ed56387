FROM docker.io/library/debian:13-slim
ARG IMAGE_DATE
# A volume opens only with the major version that has made it. The user's id must stay too.
RUN useradd --uid 999 --user-group --home-dir /var/lib/postgresql --shell /bin/bash postgres \
    && mkdir -p /etc/postgresql-common/createcluster.d \
    && echo "create_main_cluster = false" >/etc/postgresql-common/createcluster.d/none.conf \
    && apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
        ca-certificates patroni pgbackrest postgresql-17 postgresql-17-pgvector postgresql-17-postgis-3 python3-etcd \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -o postgres -g postgres -m 700 /run/database /etc/pgbackrest
# The official image sorts by this locale. The owner of a database may create a trusted extension, as migrations do.
# clients.py decides that for PostGIS.
RUN localedef -i en_US -f UTF-8 en_US.UTF-8 \
    && echo "trusted = true" >>/usr/share/postgresql/17/extension/vector.control \
    && chown postgres /usr/share/postgresql/17/extension/postgis.control
COPY *.py /opt/database/
RUN chmod 755 /opt/database/database.py /opt/database/patient_basebackup.py && ln -s /opt/database/database.py /usr/local/bin/database
ENV PATH=/usr/lib/postgresql/17/bin:/usr/local/bin:/usr/bin:/bin LANG=C.UTF-8 PGUSER=postgres PYTHONUNBUFFERED=1 \
    PGBACKREST_STANZA=postgres PATRONICTL_CONFIG_FILE=/run/database/patroni.json
USER postgres
CMD ["database", "start"]
