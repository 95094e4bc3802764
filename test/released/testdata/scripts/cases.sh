# Commands that once broke, one to a line. Each release records those that succeed with it; see scripts_test.go.
# A line that ends in "# fails" is recorded with its status. $REPLICA is the address of a replica server.

# The example store of a new onebox gives way.
arion table create user-profile -e ikv.primary_key=firstname,changes.keep=3600

# Several sources share one table. The onebox itself stands in for Redis.
arion table create source7 -e redis.database=7 && arion table create source8 -e redis.database=8
arion table create merged
arion --table merged copy_redis $REPLICA --source_database 7 --compare_only
arion --table source7 set a '' 1 && arion --table source8 set b '' 2
arion --table merged copy_redis $REPLICA --source_database 7
arion --table merged copy_redis $REPLICA --source_database 8
arion --table merged copy_redis $REPLICA --source_database 8 --keep_surplus
arion --table merged get a ''

# An import of 0.8.1 resumes behind what it has written.
arion table create cases && arion --table cases set a '' newer
printf 'hash_key,value\na,1\nb,2\n' >resumed.csv
echo '{"format":3,"file":"resumed.csv","table":"cases","scope":"import resumed.csv","records":1,"written":1}' >progress
arion --table cases import resumed.csv --resume progress && arion --table cases get a '' | grep newer

# envs del changes only the table that it names.
arion table create owner -e default_ttl=60
arion --table cases envs del default_ttl --table cases && arion --table owner envs get | grep default_ttl
arion shell -e 'use cases; envs del default_ttl --table cases' && arion --table owner envs get | grep default_ttl
arion --table cases envs del default_ttl --table cases

# One Idempotency-Key serves two records.
for part in state total; do curl -fsS -X PUT -H 'Idempotency-Key: order-7' -d 1 $REPLICA/api/v1/tables/cases/records/o7/$part || exit; done

# A cursor goes on within a range that has grown.
arion --table cases multi_set ev 1 a 2 b 3 c 4 d
arion --table cases scan ev --to 8 --limit 2 | sed 's/.*"cursor":"\([^"]*\)".*/\1/' >cursor
arion --table cases scan ev --to 9 --limit 2 --cursor $(cat cursor) | grep '"3"'

# A wrapper overrides its own defaults.
arion --table cases scan ev --prefix '' --prefix 1
arion --table cases scan ev --columns hash_key --columns sort_key
arion table stat --table cases
arion --table cases table stat

# A wrapper passes its flags for printed rows to every command.
arion table create wrapped && arion --table wrapped multi_set k a 1 b 2 c 3 --sort value --columns value
arion --table wrapped incr k a --columns hash_key,value && arion --table wrapped del k a --columns value
arion --table wrapped transaction set k d 4 --columns value
arion --table wrapped export wrapped.jsonl --sort hash_key --columns hash_key,sort_key,value
arion --table wrapped import wrapped.jsonl --sort hash_key
arion --table wrapped multi_del_range k d e --sort sort_key --columns sort_key
arion --table wrapped clear_data --yes --prefix b --prefix c && arion --table wrapped get k b
arion table create sorted --model ordered && arion --table sorted set /a 1 --identity host-1
arion cluster level --like .
arion grant wrapper reader --table wrapped && arion can wrapper read wrapped
arion revoke wrapper reader --table wrapped && ! arion can wrapper read wrapped
arion grant wrapper reader && arion revoke wrapper reader && ! arion can wrapper read wrapped

# A table from the environment gives way to a named one.
arion table create named -e default_ttl=60
ARION_TABLE=wrapped arion envs del named default_ttl && ! arion --table named envs get | grep default_ttl

# Queries keep their results and their order.
arion --table named batch_set a '' '{"at":3,"by":1}' b '' '{"at":9,"by":1}' c '' '{"at":2,"by":1}' d '' '{"at":1,"by":1}'
arion index create named by_at at --yes && arion index create named by_by by --yes
arion query named --where 'at > 0 and by = 1' --reverse --limit 1 | grep '"utf8":"b"'
arion query named --index by_at --where 'not exists(at)'

# Scripts tell failures apart.
arion --table cases get no such # fails
arion --table missing get a b # fails
arion --table cases clear_data # fails
arion --table cases export resumed.csv # fails
echo nonsense | arion --table cases import - # fails
