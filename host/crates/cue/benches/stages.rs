//! Each stage from text to JSON by itself, for every shape.

#[path = "../tests/cue/shapes.rs"]
mod shapes;

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use pravo_cue::export::json;

fn stages(criterion: &mut Criterion) {
    for (name, size, text) in shapes::SHAPES {
        let text = text(10 * size);
        let (sources, file) = shapes::parsed(&text);
        let program = shapes::lowered(&mut sources.clone(), &file);
        let mut session = shapes::evaluated(&program);
        let root = session.root();
        let mut group = criterion.benchmark_group(*name);
        group
            .sample_size(10)
            .throughput(Throughput::Bytes(text.len() as u64));
        group.bench_function("parse", |bencher| bencher.iter(|| shapes::parsed(&text)));
        group.bench_function("lower", |bencher| {
            bencher.iter_batched_ref(
                || sources.clone(),
                |sources| shapes::lowered(sources, &file),
                BatchSize::PerIteration,
            );
        });
        group.bench_function("evaluate", |bencher| {
            bencher.iter_with_large_drop(|| shapes::evaluated(&program))
        });
        group.bench_function("export", |bencher| {
            bencher.iter_with_large_drop(|| json::pretty_node(&mut session, root))
        });
        group.finish();
    }
}

criterion_group!(benches, stages);
criterion_main!(benches);
