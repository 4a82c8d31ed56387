// The files of the shipped catalogue. A test finds one that is forgotten.

#include "CPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const page_file files[] = {
    {"postgres/postgres.yaml", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/postgres.yaml"
    , 0}},
    {"postgres/image/Dockerfile", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/image/Dockerfile"
    , 0}},
    {"postgres/image/archive.py", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/image/archive.py"
    , 0}},
    {"postgres/image/clients.py", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/image/clients.py"
    , 0}},
    {"postgres/image/database.py", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/image/database.py"
    , 0}},
    {"postgres/image/keeper.py", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/image/keeper.py"
    , 0}},
    {"postgres/image/settings.py", (const unsigned char[]){
#embed "../../../cluster/catalogue/postgres/image/settings.py"
    , 0}},
    {"redis.yaml", (const unsigned char[]){
#embed "../../../cluster/catalogue/redis.yaml"
    , 0}},
};

const page_file *catalogue_files(size_t *count) {
    *count = sizeof files / sizeof *files;
    return files;
}
