#pragma once
#include <qrcodegen/qrcodegen.h>

// Swift cannot import this macro.
static const int CQRCode_BUFFER_BYTES = qrcodegen_BUFFER_LEN_MAX;
