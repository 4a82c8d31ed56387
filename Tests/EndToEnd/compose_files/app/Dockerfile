FROM scratch
COPY main.sh /
