//! Folders of certificates, good and bad.
