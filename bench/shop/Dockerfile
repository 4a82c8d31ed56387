FROM localhost/debian-python:12
# This layer stands for the installed dependencies, which a release does not change.
RUN mkdir /opt/packages && for name in a b c; do cp -a /usr/lib/python3.11 /opt/packages/$name; done
COPY . /app
CMD ["python3", "/app/web.py"]
