//! PostGIS.
