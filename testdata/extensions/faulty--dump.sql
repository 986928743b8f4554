SELECT pg_extension_config_dump('planted', '');
