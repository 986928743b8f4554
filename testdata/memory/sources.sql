-- Rows with a unique `id` and a unique text `v`, of more than the budget together. The join runs in parallel.
SELECT id, repeat(note, 1200) v FROM seeds WHERE id <= 12000
SELECT id, repeat(note, 30000) v FROM seeds WHERE id <= 480
SELECT a.id, repeat(b.note, 240) v FROM seeds a JOIN seeds b ON b.other = a.id
