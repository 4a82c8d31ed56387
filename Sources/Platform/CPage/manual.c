// The pages of the manual, which the page shows without the internet. A test finds one that is forgotten.

#include "CPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const page_file files[] = {
    {"docs/ARCHITECTURE.md", (const unsigned char[]){
#embed "../../../docs/ARCHITECTURE.md"
    , 0}},
    {"docs/README.md", (const unsigned char[]){
#embed "../../../docs/README.md"
    , 0}},
    {"docs/accounts.md", (const unsigned char[]){
#embed "../../../docs/accounts.md"
    , 0}},
    {"docs/assemblies.md", (const unsigned char[]){
#embed "../../../docs/assemblies.md"
    , 0}},
    {"docs/booting.md", (const unsigned char[]){
#embed "../../../docs/booting.md"
    , 0}},
    {"docs/camp.md", (const unsigned char[]){
#embed "../../../docs/camp.md"
    , 0}},
    {"docs/causes.md", (const unsigned char[]){
#embed "../../../docs/causes.md"
    , 0}},
    {"docs/certificates.md", (const unsigned char[]){
#embed "../../../docs/certificates.md"
    , 0}},
    {"docs/chaos.md", (const unsigned char[]){
#embed "../../../docs/chaos.md"
    , 0}},
    {"docs/clouds.md", (const unsigned char[]){
#embed "../../../docs/clouds.md"
    , 0}},
    {"docs/clusters.md", (const unsigned char[]){
#embed "../../../docs/clusters.md"
    , 0}},
    {"docs/commands.md", (const unsigned char[]){
#embed "../../../docs/commands.md"
    , 0}},
    {"docs/compatibility.md", (const unsigned char[]){
#embed "../../../docs/compatibility.md"
    , 0}},
    {"docs/components.md", (const unsigned char[]){
#embed "../../../docs/components.md"
    , 0}},
    {"docs/compose.md", (const unsigned char[]){
#embed "../../../docs/compose.md"
    , 0}},
    {"docs/connecting.md", (const unsigned char[]){
#embed "../../../docs/connecting.md"
    , 0}},
    {"docs/containers.md", (const unsigned char[]){
#embed "../../../docs/containers.md"
    , 0}},
    {"docs/data-model.md", (const unsigned char[]){
#embed "../../../docs/data-model.md"
    , 0}},
    {"docs/developing.md", (const unsigned char[]){
#embed "../../../docs/developing.md"
    , 0}},
    {"docs/discovery.md", (const unsigned char[]){
#embed "../../../docs/discovery.md"
    , 0}},
    {"docs/exec.md", (const unsigned char[]){
#embed "../../../docs/exec.md"
    , 0}},
    {"docs/files.md", (const unsigned char[]){
#embed "../../../docs/files.md"
    , 0}},
    {"docs/gateway.md", (const unsigned char[]){
#embed "../../../docs/gateway.md"
    , 0}},
    {"docs/glossary.md", (const unsigned char[]){
#embed "../../../docs/glossary.md"
    , 0}},
    {"docs/inputs.md", (const unsigned char[]){
#embed "../../../docs/inputs.md"
    , 0}},
    {"docs/logins.md", (const unsigned char[]){
#embed "../../../docs/logins.md"
    , 0}},
    {"docs/logs-and-health.md", (const unsigned char[]){
#embed "../../../docs/logs-and-health.md"
    , 0}},
    {"docs/members.md", (const unsigned char[]){
#embed "../../../docs/members.md"
    , 0}},
    {"docs/messaging.md", (const unsigned char[]){
#embed "../../../docs/messaging.md"
    , 0}},
    {"docs/names.md", (const unsigned char[]){
#embed "../../../docs/names.md"
    , 0}},
    {"docs/operating.md", (const unsigned char[]){
#embed "../../../docs/operating.md"
    , 0}},
    {"docs/page.md", (const unsigned char[]){
#embed "../../../docs/page.md"
    , 0}},
    {"docs/performance.md", (const unsigned char[]){
#embed "../../../docs/performance.md"
    , 0}},
    {"docs/policies.md", (const unsigned char[]){
#embed "../../../docs/policies.md"
    , 0}},
    {"docs/pools.md", (const unsigned char[]){
#embed "../../../docs/pools.md"
    , 0}},
    {"docs/provisioners.md", (const unsigned char[]){
#embed "../../../docs/provisioners.md"
    , 0}},
    {"docs/proxies.md", (const unsigned char[]){
#embed "../../../docs/proxies.md"
    , 0}},
    {"docs/raft.md", (const unsigned char[]){
#embed "../../../docs/raft.md"
    , 0}},
    {"docs/routes.md", (const unsigned char[]){
#embed "../../../docs/routes.md"
    , 0}},
    {"docs/schedules.md", (const unsigned char[]){
#embed "../../../docs/schedules.md"
    , 0}},
    {"docs/secrets.md", (const unsigned char[]){
#embed "../../../docs/secrets.md"
    , 0}},
    {"docs/securing.md", (const unsigned char[]){
#embed "../../../docs/securing.md"
    , 0}},
    {"docs/security.md", (const unsigned char[]){
#embed "../../../docs/security.md"
    , 0}},
    {"docs/self-repair.md", (const unsigned char[]){
#embed "../../../docs/self-repair.md"
    , 0}},
    {"docs/snapshots.md", (const unsigned char[]){
#embed "../../../docs/snapshots.md"
    , 0}},
    {"docs/storage.md", (const unsigned char[]){
#embed "../../../docs/storage.md"
    , 0}},
    {"docs/store.md", (const unsigned char[]){
#embed "../../../docs/store.md"
    , 0}},
    {"docs/tls.md", (const unsigned char[]){
#embed "../../../docs/tls.md"
    , 0}},
    {"docs/tosca.md", (const unsigned char[]){
#embed "../../../docs/tosca.md"
    , 0}},
    {"docs/troubleshooting.md", (const unsigned char[]){
#embed "../../../docs/troubleshooting.md"
    , 0}},
    {"docs/tutorial.md", (const unsigned char[]){
#embed "../../../docs/tutorial.md"
    , 0}},
    {"docs/updates.md", (const unsigned char[]){
#embed "../../../docs/updates.md"
    , 0}},
    {"docs/v2.md", (const unsigned char[]){
#embed "../../../docs/v2.md"
    , 0}},
    {"docs/volumes.md", (const unsigned char[]){
#embed "../../../docs/volumes.md"
    , 0}},
};

const page_file *manual_files(size_t *count) {
    *count = sizeof files / sizeof *files;
    return files;
}
