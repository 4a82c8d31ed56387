FROM localhost/python:3
COPY shop.py edition /app/
ENTRYPOINT ["python3", "-u", "/app/shop.py"]
