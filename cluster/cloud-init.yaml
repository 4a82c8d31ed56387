#cloud-config
# User data for any number of Debian 12 VMs in one private network. Fill in the three values; all VMs get the same file.
package_update: true
packages: [ca-certificates, curl]
runcmd:
  - |
    set -eu
    discovery_url='DISCOVERY_URL'    # from: gulpctl discovery new --size 3
    package_url='PACKAGE_URL'        # where you serve the package gulp of: make deb
    package_sha256='PACKAGE_SHA256'  # from: sha256sum gulp_*.deb

    package=/var/cache/apt/archives/gulp.deb
    curl --fail --silent --show-error --location --retry 10 --retry-all-errors --output $package "$package_url"
    echo "$package_sha256  $package" | sha256sum --check
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install --yes $package
    # Not every cloud has zones.
    zone=$(cloud-init query v1.availability_zone | grep -vxE 'null|None') || zone=
    gulp-join ${zone:+--zone "$zone"} "$discovery_url"
