api "nodes/$MACHINE" --fail | jq --raw-output '
  .metadata.labels as $labels
  | {zone: env.ZONE_LABEL, region: env.REGION_LABEL} | to_entries[] | select(.value != "")
  | "\(.key) = \($labels[.value] // error("\(env.MACHINE) has no label \(.value)") | tojson)"' >/zone/sharddb.toml
