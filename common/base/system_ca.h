/* Where Linux distributions keep the system's CA certificates. A bundled library knows only the
 * path of the distribution that built it. */
#ifndef TROUPE_COMMON_BASE_SYSTEM_CA_H
#define TROUPE_COMMON_BASE_SYSTEM_CA_H

#define SYSTEM_CA_FILES                                                                            \
    "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",     \
        "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"

#endif
