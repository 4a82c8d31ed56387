FROM scratch
# `make run ROOT=1` or `make deps-containers` takes this program from Debian's package busybox-static.
COPY busybox /bin/busybox
RUN ["/bin/busybox", "sh", "-c", "/bin/busybox --install -s /bin && mkdir /data && chown 1000 /data"]
COPY index.cgi /site/cgi-bin/
USER 1000
CMD ["httpd", "-f", "-vv", "-p", "8000", "-h", "/site"]
