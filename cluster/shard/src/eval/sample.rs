//! Sample: chooses blocks at equal distances, from a random offset. It answers only bounds, so it touches no keys.

use crate::call::{Call, near_part};
use crate::replica::garbage::SMALL_BYTES;
use base::api::sample::{SampleRequest, SampleResponse};
use base::{KvResult, Span};
use storage::Engine;
use storage::mvcc::{Quantile, Quantiles};

const PAGE_BLOCKS: u64 = 64;

pub(super) async fn run(call: &Call, request: SampleRequest) -> KvResult<SampleResponse> {
    let term = call.leading().await?;
    let part = near_part(&*call.descriptor()?, &request.span, false)?;

    // A few intents matter only among few rows.
    let (engine, intents) = (&call.replica.env.engine, &call.replica.intents);
    let is_small = || super::stats::bytes_of(engine, &part) <= SMALL_BYTES;
    let has_intents = intents.is_large(term) || (!intents.is_zero(term) && is_small());
    call.replica.env.read_blocking(move |engine| page(engine, &part, has_intents, &request)).await
}

fn page(
    engine: &Engine,
    part: &Span,
    has_intents: bool,
    request: &SampleRequest,
) -> KvResult<SampleResponse> {
    let quantiles = Quantiles::new(engine, part, has_intents);
    let total = quantiles.bytes().max(request.block_bytes);
    if request.block_bytes == 0 || part.is_empty() {
        return Ok(SampleResponse { blocks: Vec::new(), bytes: total, end: part.end.clone() });
    }

    let stride = request.stride_bytes.max(request.block_bytes);
    let bytes = total.min(stride.saturating_mul(PAGE_BLOCKS));
    let windows = windows(request.block_bytes, stride, request.seed, bytes);
    let mut offsets: Vec<u64> = windows.iter().flatten().copied().chain([bytes]).collect();
    offsets.retain(|offset| (1..total).contains(offset));
    let positions: Vec<f64> = offsets.iter().map(|offset| *offset as f64 / total as f64).collect();
    let found = quantiles.at(&positions)?;

    // A page includes the row at its end, so it is never empty.
    let last = found.last().filter(|_| bytes < total);
    let end = last.map_or_else(|| Ok(part.end.clone()), |last| quantiles.behind(last))?;
    let bound = |offset: u64| match offsets.binary_search(&offset) {
        Ok(at) if offset < bytes || found[at].row().is_none() => found[at].clone(),
        _ if offset == 0 => Quantile::Row(part.start.clone()),
        _ => Quantile::Row(end.clone()),
    };

    // The versions of a row may lie on both sides of a gap, and it must not be in two blocks.
    let (mut blocks, mut rest) = (Vec::new(), Span::new(part.start.clone(), end.clone()));
    for [from, to] in windows {
        let block =
            quantiles.between(&bound(from), &bound(to))?.map(|block| block.intersect(&rest));
        if let Some(block) = block.filter(|block| !block.is_empty()) {
            rest.start = block.end.clone();
            blocks.push(block);
        }
    }
    Ok(SampleResponse { blocks, bytes, end })
}

/// The offsets at which blocks begin and end. The first and the last may be cut, so that the edges have their chance.
fn windows(block: u64, stride: u64, seed: u64, bytes: u64) -> Vec<[u64; 2]> {
    let ends = std::iter::successors(Some(seed % stride + 1), |end| end.checked_add(stride));
    ends.map(|end| [end.saturating_sub(block), end.min(bytes)])
        .take_while(|[from, _]| *from < bytes)
        .collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_byte_has_the_same_chance() {
        let mut hits = [0; 25];
        for [from, to] in (0..10).flat_map(|seed| super::windows(3, 10, seed, 25)) {
            (from..to).for_each(|byte| hits[byte as usize] += 1);
        }
        assert_eq!(hits, [3; 25]);
    }
}
