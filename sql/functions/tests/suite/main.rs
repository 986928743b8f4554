//! Functions against PostgreSQL's recorded answers, and with extreme arguments.

mod coverage;
mod function_extremes;
mod functions;
mod hostile_values;
