"""POST /orders places an order, and GET /orders counts them."""

from django.db import connection
from django.http import HttpRequest, JsonResponse
from django.urls import path

from shop.models import Order
from shop.tasks import book

RELEASE = "first"


def orders(request: HttpRequest) -> JsonResponse:
    if request.method == "POST":
        book.delay(Order.objects.create().id)
    with connection.cursor() as cursor:
        columns = [column.name for column in connection.introspection.get_table_description(cursor, "shop_order")]
    booked = Order.objects.filter(is_booked=True).count()
    return JsonResponse({"release": RELEASE, "columns": columns, "orders": Order.objects.count(), "booked": booked})


urlpatterns = [path("orders", orders)]
