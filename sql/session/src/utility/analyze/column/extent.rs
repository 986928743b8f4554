//! The order of shapes tells nothing, so both bounds of their histogram are the box around the sample.
//! `ST_EstimatedExtent` reads it.

use functions::{EvalContext, NoEnv};
use types::extension::spatial;
use types::{Datum, Direction, Settings, SqlType};

/// The bounding box of each shape.
pub(super) struct Extent {
    boxes: Vec<Datum>,
    settings: Box<Settings>,
}

impl Extent {
    /// `None` for other types than those of shapes.
    pub(super) fn of(ty: SqlType) -> Option<Extent> {
        let is_shape = spatial::is_shape(types::base_oid(ty.oid));
        is_shape.then(|| Extent { boxes: Vec::new(), settings: Box::default() })
    }

    fn call(&self, name: &str, value: &Datum) -> Option<Datum> {
        let context = EvalContext::new(&self.settings, &NoEnv);
        let result = functions::lookup(name).first()?.eval(std::slice::from_ref(value), &context);
        result.ok().filter(|own| !matches!(own, Datum::Null))
    }

    pub(super) fn add(&mut self, shape: &Datum) {
        self.boxes.extend(self.call("postgis.box2d.g", shape));
    }

    pub(super) fn bounds(&self, ty: SqlType) -> Option<Vec<Vec<u8>>> {
        let context = EvalContext::new(&self.settings, &NoEnv);
        let mut all = functions::aggregates("postgis.st_extent.g").first()?.start();
        for own in &self.boxes {
            all.update(std::slice::from_ref(own), &context).ok()?;
        }

        let (mut key, shape) =
            (Vec::new(), self.call("postgis.geometry.b", &all.finish(&context).ok()?)?);
        types::key::put(&shape, ty, Direction::Asc, &mut key);
        Some(vec![key; 2])
    }
}
