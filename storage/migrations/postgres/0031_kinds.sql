-- The cluster's record of its kinds: storage/store_kinds.h.

CREATE TABLE troupe.kind_entry (
    cluster_id int    NOT NULL,
    name       text   NOT NULL,  -- a kind; or a policy, index, map or mark, which begin with $
    number     bigint NOT NULL,  -- of a kind: its state version
    place      int    NOT NULL,  -- the order of the list
    PRIMARY KEY (cluster_id, name)
);

CREATE TABLE troupe.kind_layout (
    cluster_id int     NOT NULL,
    kind       text    NOT NULL,
    hash       bigint  NOT NULL,
    version    bigint  NOT NULL,
    saved      boolean NOT NULL,
    layout     text    NOT NULL,
    PRIMARY KEY (cluster_id, kind, hash)
);

INSERT INTO troupe.kind_entry
SELECT c.id, split_part(e.entry, ':', 1), split_part(e.entry, ':', 2)::bigint, e.place
FROM troupe.cluster_meta c, unnest(string_to_array(c.kinds, ',')) WITH ORDINALITY e (entry, place)
WHERE e.entry ~ '^[^:]+:[0-9]{1,10}$' ORDER BY e.place ON CONFLICT DO NOTHING;

ALTER TABLE troupe.cluster_meta DROP COLUMN kinds;
