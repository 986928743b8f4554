//! Points on the unit sphere.

use crate::model::Coord;
use std::ops::{Add, Mul, Sub};

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Vector(pub(crate) [f64; 3]);

impl Vector {
    /// From degrees of longitude and latitude.
    pub(crate) fn of(at: Coord) -> Vector {
        let ((sin_x, cos_x), (sin_y, cos_y)) =
            (at.x.to_radians().sin_cos(), at.y.to_radians().sin_cos());
        Vector([cos_y * cos_x, cos_y * sin_x, sin_y])
    }

    pub(crate) fn degrees(self) -> Coord {
        let [x, y, z] = self.0;
        Coord::new(y.atan2(x).to_degrees(), z.atan2((x * x + y * y).sqrt()).to_degrees())
    }

    pub(crate) fn dot(self, Vector([x, y, z]): Vector) -> f64 {
        self.0[0] * x + self.0[1] * y + self.0[2] * z
    }

    /// The cross product. Taken with the difference, it keeps its digits for points that are close.
    pub(crate) fn normal(self, other: Vector) -> Vector {
        let (a, b) = (self.0, (other - self).0);
        Vector([a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]])
    }

    pub(crate) fn length(self) -> f64 {
        self.dot(self).sqrt()
    }

    /// `None` if it has no direction.
    pub(crate) fn unit(self) -> Option<Vector> {
        let length = self.length();
        (length > 1e-100).then(|| self * (1.0 / length))
    }

    pub(crate) fn angle(self, other: Vector) -> f64 {
        self.normal(other).length().atan2(self.dot(other))
    }

    /// Some unit vector at a right angle to this one.
    pub(crate) fn perpendicular(self) -> Vector {
        let axis = Vector(if self.0[2].abs() < 0.9 { [0.0, 0.0, 1.0] } else { [1.0, 0.0, 0.0] });
        axis.normal(self).unit().unwrap_or(axis)
    }
}

impl Add for Vector {
    type Output = Vector;

    fn add(self, other: Vector) -> Vector {
        Vector([0, 1, 2].map(|at| self.0[at] + other.0[at]))
    }
}

impl Sub for Vector {
    type Output = Vector;

    fn sub(self, other: Vector) -> Vector {
        Vector([0, 1, 2].map(|at| self.0[at] - other.0[at]))
    }
}

impl Mul<f64> for Vector {
    type Output = Vector;

    fn mul(self, factor: f64) -> Vector {
        Vector(self.0.map(|own| own * factor))
    }
}
