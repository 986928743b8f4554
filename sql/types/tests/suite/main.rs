//! The forms and codecs of values.

mod codecs;
mod hostile_values;
mod recorded;
