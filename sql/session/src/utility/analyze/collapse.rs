//! Distinct values from a sample of blocks.
//!
//! Neighbouring rows often share a value, as the lines of an order do, and such repeats say nothing about the rest of the
//! table. So a value counts once for each block, and the table shrinks by the rate at which blocks repeat their values.

/// A sample without the repeats inside its blocks.
pub(super) struct Collapsed {
    /// In how many blocks each value occurs, by its number.
    pub(super) blocks: Vec<u32>,
    /// The share of rows whose value is new in their neighbourhood.
    novelty: f64,
}

impl Collapsed {
    /// `rows` has the number of each row's value, and `ends` the end of each block. `null` is no value.
    pub(super) fn of(rows: &[u32], ends: &[usize], values: usize, null: Option<u32>) -> Collapsed {
        let (mut blocks, mut latest) = (vec![0; values], vec![0; values]);
        let (mut start, mut late_rows, mut late_values) = (0, 0_u32, 0_u32);
        for &end in ends {
            for (at, value) in rows[start..end].iter().enumerate() {
                let is_new = Some(*value) != null
                    && std::mem::replace(&mut latest[*value as usize], end) != end;
                blocks[*value as usize] += u32::from(is_new);

                // The first rows lack their earlier neighbours.
                if 2 * at >= end - start {
                    late_rows += 1;
                    late_values += u32::from(is_new);
                }
            }
            start = end;
        }

        let novelty = match late_rows as usize >= ends.len() {
            true => f64::from(late_values) / f64::from(late_rows.max(1)),
            false => f64::from(blocks.iter().sum::<u32>()) / rows.len().max(1) as f64,
        };
        Collapsed { blocks, novelty }
    }

    /// The estimator Duj1 of Haas and Stokes, for a table of so many rows.
    pub(super) fn distinct(&self, rows: f64) -> f64 {
        let met = f64::from(self.blocks.iter().sum::<u32>());
        let different = self.blocks.iter().filter(|blocks| **blocks > 0).count() as f64;
        let once = self.blocks.iter().filter(|blocks| **blocks == 1).count() as f64;
        if once == 0.0 {
            return different;
        }
        let all = (rows * self.novelty).max(met);
        (met * different / (met - once + once * met / all)).round()
    }
}
