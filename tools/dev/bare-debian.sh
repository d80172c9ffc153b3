# shellcheck shell=bash disable=SC2154
# Makes and caches the base system of tools/dev/check-fresh, which sources this file and sets its variables.
# The base has none of the packages that tools/setup installs, and no package lists, like a container image.

# Prints "URI SUITE" for the chosen release, on the mirrors that the host uses for its own Debian release.
host_sources() {
    # shellcheck disable=SC2016  # the variables are apt's
    { apt-get indextargets --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' \
        2>/dev/null || true; } |
        sed -nE "s/^([^ ]+) (bookworm|trixie)(-updates|-security)? main$/\1 $release\3/p" | sort -u
}

# How this machine reaches its mirror: proxies, certificates, retries, and what it puts up with.
host_settings() {
    local variable
    apt-config dump | grep -E '^(Acquire::(http|https|ftp|Retries|ForceIPv4|Check|proxy|Queue)|Dir::Etc::netrc)' || true
    for variable in http_proxy https_proxy; do
        [ -z "${!variable-}" ] || echo "Acquire::${variable%_proxy}::Proxy \"${!variable}\";"
    done
}

# Keys, passwords and authorities that the machine's sources may need.
copy_trust() { # copy_trust ROOT
    local file
    for file in /etc/apt/trusted.gpg.d /etc/apt/auth.conf /etc/apt/auth.conf.d \
        /usr/local/share/ca-certificates; do
        [ ! -e "$file" ] || cp --parents -rL "$file" "$1"
    done
    # shellcheck disable=SC2013  # paths without spaces
    for file in $(grep -rhoiE 'signed-by[:=] ?/[^] ]+' /etc/apt/sources.list* | sed 's/[^/]*//'); do
        [ ! -f "$file" ] || cp -L "$file" "$1/etc/apt/trusted.gpg.d/"
    done
    chroot "$1" update-ca-certificates >/dev/null
}

# The host's network can change while the base is cached, so each run copies these settings.
copy_network_settings() { # copy_network_settings ROOT
    copy_trust "$1"
    cp -L /etc/resolv.conf "$1/etc/resolv.conf"
    printf '%s\n' "127.0.0.1 localhost" "127.0.1.1 $HOSTNAME" >"$1/etc/hosts"
}

make_base() {
    local uri=$mirror stamp root=$work/base
    stamp=$( (host_sources; host_settings; echo "$mirror"; cat tools/dev/bare-debian.sh) | sha256sum)
    if [ "$new" = no ] && [ -n "$(find "$base" -mtime -7 2>/dev/null)" ] &&
        [ "$(cat "$cache/stamp" 2>/dev/null)" = "$stamp" ]; then
        say "the base system is the one of $(date -r "$base" '+%F %H:%M')"
        return
    fi
    [ -n "$uri" ] || uri=$(host_sources | awk -v release="$release" '$2 == release { print $1; exit }')
    uri=${uri:-http://deb.debian.org/debian}
    say "making the base system: debootstrap of $release"
    away --debootstrap "$archives" "$release" "$root" "$uri" --variant=minbase --include=ca-certificates \
        >"$work/debootstrap.log" 2>&1 || {
        tail -n 30 "$work/debootstrap.log" >&2
        # Only a machine without a mirror may skip the bare system. Any other failure needs a fix.
        [ -e "$base" ] || wget -q --spider --tries 2 --timeout 20 "${uri%/}/dists/$release/Release" ||
            cannot "the mirror $uri cannot be reached"
        die "debootstrap failed; its whole output is in $work/debootstrap.log"
    }
    chroot "$root" dpkg --purge tzdata >>"$work/debootstrap.log"
    find "$root/var/lib/apt/lists" "$root/var/cache/apt" -type f -delete
    [ -n "$mirror" ] || host_sources | sed 's/.*/deb & main/' >"$work/sources.list"
    [ ! -s "$work/sources.list" ] || mv "$work/sources.list" "$root/etc/apt/sources.list"
    host_settings >"$root/etc/apt/apt.conf.d/90machine"
    tar -C "$root" -cf "$base.new" .
    mv "$base.new" "$base"
    echo "$stamp" >"$cache/stamp"
    rm -rf --one-file-system "$root"
}

# Fails if a system has a package that tools/setup installs.
expect_bare() { # expect_bare ROOT
    local installed listed found
    installed=$(dpkg-query --admindir "$1/var/lib/dpkg" -W -f '${Package}\n')
    listed=$(tools/setup --for all --list)
    found=$(grep -xF "$listed" <<<"$installed") || return 0
    die "the system is not bare: it has $(xargs <<<"$found"); remove that in tools/dev/bare-debian.sh"
}
