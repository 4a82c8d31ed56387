// This module has no interface. A program that links it keeps the priority that it was started with: see priority.c.
#pragma once
