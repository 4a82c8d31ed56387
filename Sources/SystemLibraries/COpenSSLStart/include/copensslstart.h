// This module has no interface. A program that links it keeps OpenSSL usable while it exits: see start.c.
#pragma once
