/* troupe token: its options, and the action create: a token for a client, and what the nodes have
 * to know of it: its hash, in the ACL. token.h has the actions for signed tokens. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/acl/default.h"
#include "tools/cli/common/options.h"
#include "tools/cli/security/acl_file.h"
#include "tools/cli/security/token.h"

enum { SECRET_BYTES = 32, PATH_BYTES = 128, LINES_BYTES = 512 };

/* Scanners for secrets in repositories find a token by its prefix. */
#define PREFIX "troupe_"

static const char about[] =
    "Manages the static tokens and JWTs that authenticate clients.\n"
    "\n"
    "`create` writes a static token to NAME.token, for use with --token-file. It adds the\n"
    "token's SHA-256 hash and role to the ACL, creating the file if necessary. To revoke\n"
    "the token, remove its line. ROLE is view, read, write, observe, operate, impersonate,\n"
    "or a role that the ACL defines.\n"
    "\n"
    "JWTs expire automatically and need no ACL entry. `key` writes a private key to jwt.key\n"
    "(a JWK, mode 0600) and adds the public key to jwks.json, for the nodes' jwt-keys\n"
    "setting. `sign` prints a JWT. `withdraw` removes a key from jwks.json, or lists the\n"
    "keys if you omit KEY-ID.\n"
    "\n"
    "`check` validates a JWT from any identity provider, read from FILE or standard input.\n"
    "The `jwt-*` settings in the environment or in $TROUPE_CONFIG override its defaults.\n"
    "\n"
    "Examples:\n"
    "  troupe token create --role write --for alice\n"
    "  troupe token key\n"
    "  troupe token sign --for ann --role fan --claim seats:=4 >ann.jwt\n"
    "  troupe token check ann.jwt";

static const char epilogue[] =
    "To rotate the signing key, run `troupe token key` again. The previous key is kept as\n"
    "jwt-KEY-ID.key; sign with it until you have copied jwks.json to all nodes. When its\n"
    "tokens have expired, run `troupe token withdraw KEY-ID` and copy jwks.json again.\n"
    "Withdraw a stolen key immediately.\n"
    "\n"
    "Exit codes: 0 success; 1 cannot read or write a file, or the token is rejected;\n"
    "2 usage error.";

static void to_hex(char *text, const uint8_t *bytes, size_t n)
{
    for (size_t i = 0; i < n; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes[i]);
}

static int fail(const char *path)
{
    return token_fail("%s: %s%s", path, strerror(errno),
                      errno == EEXIST ? ": remove it first if it is no longer used" : "");
}

/* Writes the file so that nobody else may read it, and overwrites none. */
static int write_token(const char *path, const char *token)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail(path);
    bool whole = dprintf(fd, "%s\n", token) > 0;
    whole = close(fd) == 0 && whole;
    return whole ? 0 : fail(path);
}

/* Appends with one write, so that a node never reads half of it. */
static int append(const char *path, const char *lines)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (fd < 0)
        return fail(path);
    bool whole = write(fd, lines, strlen(lines)) == (ssize_t)strlen(lines);
    whole = close(fd) == 0 && whole;
    return whole ? 0 : fail(path);
}

/* Returns whether creating this file would replace the default ACL of a project beside it. */
static bool replaces_default(const char *path)
{
    static const char *const signs[] = {"app.ts",         "app.mts",         "app.js",
                                        "app.mjs",        "app.py",          "package.json",
                                        "pyproject.toml", "requirements.txt"};
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    if (strcmp(name, "acl") != 0 || access(path, F_OK) == 0)
        return false;
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        char sign[PATH_MAX];
        snprintf(sign, sizeof sign, "%.*s%s", (int)(name - path), path, signs[i]);
        if (access(sign, F_OK) == 0)
            return true;
    }
    return false;
}

static int make(const char *path, const char *role, const char *name, bool ends)
{
    uint8_t secret[SECRET_BYTES], hash[SHA256_DIGEST_LENGTH];
    char token[sizeof PREFIX + 2 * sizeof secret] = PREFIX, hex[2 * sizeof hash + 1];
    char lines[LINES_BYTES], file[PATH_BYTES];
    if (RAND_bytes(secret, sizeof secret) != 1)
        return token_fail("cannot get random bytes from the system");
    to_hex(token + sizeof PREFIX - 1, secret, sizeof secret);
    SHA256((const uint8_t *)token, strlen(token), hash);
    to_hex(hex, hash, sizeof hash);
    snprintf(file, sizeof file, "%s.token", name);
    bool keeps_users = replaces_default(path);
    /* Not `app`: rules that a script appends for its own role `app` would apply to everyone. */
    const char *start = keeps_users ? ACL_POLICY_RULES("by_policy") : ends ? "" : "\n";
    snprintf(lines, sizeof lines, "%sbind %s %s\ntoken %s %s\n", start, role, name, hex, name);
    int rc = write_token(file, token);
    if (rc == 0 && (rc = append(path, lines)) != 0)
        unlink(file);
    if (rc == 0)
        printf("%s: token for %s, with the role %s. Its SHA-256 hash is in %s: copy that file to "
               "the nodes\n",
               file, name, role, path);
    if (rc == 0 && keeps_users)
        printf("%s: replaces the default ACL of `troupe start`. Its first two lines let all users "
               "do what policies allow\n",
               path);
    return rc;
}

static int create(const char *path, const char *role, const char *name)
{
    bool ends;
    struct acl *acl;
    if (role == NULL || name == NULL)
        return usage_error("token",
                           "--role and --for are required, as in --role write --for alice");
    if (strpbrk(name, ":@") != NULL || !acl_caller_is_valid(troupe_bytes_of(name)))
        return usage_error("token", "a name must have 1 to 63 letters, digits, '.', '_' or '-', "
                                    "and cannot start with '.' or '-'");
    int rc = acl_file_read("token", path, true, &acl, &ends);
    if (rc != 0)
        return rc;
    bool known = acl_has_role(acl, role) || strcmp(role, "impersonate") == 0; /* needs no rule */
    acl_close(acl);
    if (!known)
        return usage_error("token", "no rule in %.200s defines the role \"%.63s\"", path, role);
    return make(path, role, name, ends);
}

int token_fail(const char *format, ...)
{
    char text[2048];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    fprintf(stderr, "troupe token: %s\n", text);
    return EXIT_ANSWERED;
}

enum action { CREATE, KEY, SIGN, CHECK, WITHDRAW, ACTIONS_N };

static const struct {
    const char *name, *options;
    bool has_argument;
} ACTIONS[ACTIONS_N] = {
    [CREATE] = {"create", " --role --for --acl ", false},
    [KEY] = {"key", " --dir --alg ", false},
    [SIGN] = {"sign", " --for --key --issuer --audience --valid --role --claim ", false},
    [CHECK] = {"check",
               " --keys --issuer --audience --name-claim --roles-claim --claims --audience-claim "
               "--require --trust-email --json ",
               true},
    [WITHDRAW] = {"withdraw", " --dir ", true},
};

/* Goes through the options, which options_parse has found sound, to gather those that may be
 * repeated, and to refuse those of other actions: create --valid 5m would make a token for ever. */
static int sort_options(enum action action, int argc, char **argv, struct token_wish *wish)
{
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        char name[32];
        const char *word = argv[i];
        size_t len = strcspn(word, "=");
        if (strncmp(word, "--", 2) != 0)
            continue;
        snprintf(name, sizeof name, " %.*s ", (int)len, word);
        if (strstr(ACTIONS[action].options, name) == NULL)
            return usage_error("token", "%sdoes not apply to %s, which takes%s", name + 1,
                               ACTIONS[action].name, ACTIONS[action].options);
        if (strcmp(name, " --json ") == 0 || strcmp(name, " --trust-email ") == 0)
            continue;
        const char *value = word[len] == '=' ? word + len + 1 : argv[++i];
        struct token_values *list = strcmp(name, " --role ") == 0    ? &wish->roles
                                    : strcmp(name, " --claim ") == 0 ? &wish->claims
                                                                     : NULL;
        if (list != NULL && list->n == TOKEN_REPEATS_MAX)
            return usage_error("token", "%scan be given at most %d times", name + 1,
                               TOKEN_REPEATS_MAX);
        if (list != NULL)
            list->values[list->n++] = value;
    }
    return 0;
}

static int find_action(enum action *action, char **arguments, int n)
{
    for (*action = CREATE; *action < ACTIONS_N; ++*action)
        if (strcmp(arguments[0], ACTIONS[*action].name) == 0)
            break;
    if (*action == ACTIONS_N) /* of a token in this place, little is repeated */
        return usage_error("token", "\"%.16s\" is not create, key, sign, check or withdraw",
                           arguments[0]);
    if (n > 1 && !ACTIONS[*action].has_argument)
        return usage_error("token", "unexpected argument \"%.16s\": %s takes%s", arguments[1],
                           arguments[0], ACTIONS[*action].options);
    return 0;
}

int command_token(int argc, char **argv)
{
    char *arguments[2] = {0};
    int n;
    const char *path = acl_file_default(), *role = NULL, *claim = NULL, *dir = NULL, *keys = NULL;
    const char *algorithm = "ES256";
    bool json = false;
    struct token_wish wish = {.key = TOKEN_KEY_FILE, .valid = "15m"};
    struct jwt_policy policy = {0};
    const struct option options[] = {
        TEXT_OPTION("role", &role, "view|read|write|observe|operate|impersonate",
                    "the client's role (create, sign); sign accepts up to 64,\n"
                    "for nodes with jwt-roles-claim = roles"),
        TEXT_OPTION("for", &wish.name, "NAME", "client or user name (create, sign)"),
        OPTION_ACL(&path),
        TEXT_OPTION("dir", &dir, "DIR",
                    "key directory (key, withdraw; default: current directory)"),
        TEXT_OPTION("alg", &algorithm, "ALG",
                    "algorithm (key): ES256 (default), RS256, PS256, or their\n"
                    "384 and 512 variants; RSA keys have 2,048 bits"),
        TEXT_OPTION("key", &wish.key, "FILE",
                    "private JWK, not world-readable (sign; default: jwt.key)"),
        TEXT_OPTION("valid", &wish.valid, "TIME", "lifetime, from 1s to 365d (sign; default: 15m)"),
        TEXT_OPTION("claim", &claim, "CLAIM",
                    "extra claim (sign): NAME=TEXT or NAME:=JSON; up to 64"),
        TEXT_OPTION("issuer", &policy.issuers, "NAME", "iss claim (sign, check; default: troupe)"),
        TEXT_OPTION("audience", &policy.audiences, "NAME",
                    "aud claim (sign, check; default: troupe)"),
        TEXT_OPTION("keys", &keys, "SOURCE",
                    "public keys: a file, a URL or discover\n(check; default: jwks.json)"),
        TEXT_OPTION("name-claim", &policy.name_claim, "CLAIM",
                    "claim with the user name (check; default: sub)"),
        TEXT_OPTION("roles-claim", &policy.roles_claim, "CLAIM",
                    "claim with the roles (check; default: roles, unless\n"
                    "jwt-keys is set)"),
        TEXT_OPTION("claims", &policy.claims, "CLAIM,...", "claims passed to handlers (check)"),
        TEXT_OPTION("audience-claim", &policy.audience_claim, "CLAIM,...",
                    "claims that can contain the audience\n(check; default: " JWT_AUDIENCE_CLAIMS
                    ")"),
        TEXT_OPTION("require", &policy.required, "CLAIM[=VALUE],...",
                    "claims that the token must have (check)"),
        FLAG_OPTION("trust-email", &policy.trusts_email,
                    "accept an address without email_verified (check)"),
        FLAG_OPTION("json", &json, "print machine-readable JSON (check)"),
        {0},
    };
    const struct usage usage =
        USAGE("token", "create|key|sign|check|withdraw [FILE|KEY-ID]", 1, 2, NULL, options);
    enum action action;
    int rc = options_parse(&usage, argc, argv, arguments, &n);
    if (rc != OPTIONS_GO_ON || (rc = find_action(&action, arguments, n)) != 0 ||
        (rc = sort_options(action, argc, argv, &wish)) != 0)
        return rc;
    wish.issuer = policy.issuers != NULL ? policy.issuers : TOKEN_PARTY;
    wish.audience = policy.audiences != NULL ? policy.audiences : TOKEN_PARTY;
    return action == CREATE  ? create(path, role, wish.name)
           : action == KEY   ? token_key(dir, algorithm)
           : action == SIGN  ? token_sign(&wish)
           : action == CHECK ? token_check(arguments[1], keys, policy, json)
                             : token_withdraw(dir, arguments[1]);
}
