#include "node/dashboard/assets.h"

#include "node/dashboard/assets_table.h"

const struct web_asset *web_asset_find(struct troupe_bytes path)
{
    if (path.len > 0 && path.data[0] == '/')
        path = troupe_bytes(path.data + 1, path.len - 1);
    if (path.len == 0)
        path = troupe_bytes_of("index.html");
    for (const struct web_asset *asset = web_assets; asset->path != NULL; asset++)
        if (troupe_bytes_equal(path, troupe_bytes_of(asset->path)))
            return asset;
    return NULL;
}
