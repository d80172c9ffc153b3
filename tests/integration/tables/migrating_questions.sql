-- 3. Venue count and price range by country
SELECT country, count(*), min(price_cents), max(price_cents) FROM app.venues GROUP BY 1 ORDER BY 1;

-- 4. Most-booked venues
SELECT venue_id, count(*) FROM app.bookings WHERE status <> 'cancelled' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 5;

-- 5. Available French venues
SELECT id FROM app.venues v WHERE country = 'FR' AND NOT EXISTS (
    SELECT FROM app.bookings WHERE venue_id = v.id AND starts_at = '2098-12-31 20:00Z' AND status <> 'cancelled')
 ORDER BY 1;

-- 6. Unpaid bookings by country
SELECT v.country, sum(v.price_cents) FROM app.bookings b JOIN app.venues v ON v.id = b.venue_id
 WHERE b.status = 'booked' GROUP BY 1 ORDER BY 1;

-- 7. Users without bookings
SELECT id FROM app.users u WHERE NOT EXISTS (
    SELECT FROM app.bookings WHERE user_id = u.id AND status <> 'cancelled') ORDER BY 1;

-- 8. Double-booked users
SELECT DISTINCT user_id FROM app.bookings WHERE status <> 'cancelled'
 GROUP BY user_id, starts_at HAVING count(*) > 1 ORDER BY 1;

-- 9. Venues nearest Strasbourg (0.66 scales longitude)
SELECT name FROM app.venues ORDER BY (latitude - 48.58) ^ 2 + ((longitude - 7.75) * 0.66) ^ 2, id LIMIT 6;
