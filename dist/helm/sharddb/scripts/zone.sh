api "nodes/$MACHINE" --fail | jq --raw-output '
  .metadata.labels[env.ZONE_LABEL] // error("\(env.MACHINE) has no label \(env.ZONE_LABEL)")
  | "zone = \(tojson)"' >/zone/sharddb.toml
