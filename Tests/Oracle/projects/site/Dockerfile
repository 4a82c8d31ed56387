FROM localhost/box:1
COPY index.html /www/
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
