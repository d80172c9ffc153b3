-- The addresses of an application's users, for a node with `--kinds email=unique.so`. On SQLite, leave out the schema.
-- The table needs an index on lower(email).

-- kind: email
-- changes: take
-- forget: forget
-- refers: user app.users.id
-- rows: app.users r: lower(r.email)

-- in
SELECT lower(email) AS id, 'user/' || id AS owner FROM app.users WHERE email <> '';
