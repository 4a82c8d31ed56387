// Lets RocksDB compute CRC-32C by the CPU's instruction. Linking this module is enough, so it declares nothing.
#pragma once
